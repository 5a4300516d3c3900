### Violations of the rules between records. Each follows the person as its subject.

## Rules without exceptions

rule-link = không được ghi trong hồ sơ của người thân
rule-spouses = hồ sơ của vợ hoặc chồng ghi khác
rule-widowed = đang kết hôn với người đã chết, hoặc đã chết mà vẫn ghi đang kết hôn
rule-parent = không sinh sau cha hoặc mẹ
rule-two-heads = ở trong hộ có nhiều chủ hộ
rule-role = được ghi là vợ hoặc chồng của chủ hộ nhưng không kết hôn với chủ hộ
rule-paper = có giấy tờ cấp trước ngày sinh
rule-stay-twice = có một nơi tạm trú ghi hai lần
rule-buried = đã chết mà vẫn thuộc một hộ

## Rules with exceptions

rule-kin = có quan hệ với chủ hộ không khớp với quan hệ gia đình hoặc tuổi
rule-no-head = ở trong hộ chưa có chủ hộ
rule-home = ở khác địa chỉ với chủ hộ
rule-births = là mẹ của hai con sinh cách nhau chưa đến chín tháng
rule-stay = có nơi tạm trú không có ngày kết thúc hoặc quá hai năm
rule-unit = ở đơn vị hành chính đã bị bãi bỏ hoặc không có
