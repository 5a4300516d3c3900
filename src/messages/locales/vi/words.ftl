### The names of API fields, enum values, roles and states. They are looked up by name at run time.

## Fields of a record, and attributes that can be verified

word-absence = khai báo tạm vắng
word-age = tuổi
word-birth_date = ngày sinh
word-birth_name = họ, chữ đệm và tên khai sinh
word-birth_place = nơi sinh
word-birth_registration_place = nơi đăng ký khai sinh
word-blood_type = nhóm máu
word-cancelled_personal_ids = số định danh đã hủy
word-credentials = giấy tờ
word-current_residence = nơi ở hiện tại
word-eid_account = tài khoản định danh điện tử
word-eid_level = mức độ định danh điện tử
word-email_addresses = địa chỉ thư điện tử
word-ethnicity = dân tộc
word-ethnicity_name = tên dân tộc
word-extensions = thông tin khác
word-family_name = họ
word-full_name = họ và tên
word-gender = giới tính
word-given_name = tên
word-household_role = mối quan hệ với chủ hộ
word-marital_status = tình trạng hôn nhân
word-middle_name = chữ đệm
word-nationalities = quốc tịch
word-nationality = quốc tịch
word-old_id_number = số CMND 9 số
word-old_id_numbers = số CMND 9 số
word-other_name = tên gọi khác
word-other_names = tên gọi khác
word-permanent_residence = nơi thường trú
word-permanent_residence_since = thường trú từ ngày
word-personal_id = số định danh cá nhân
word-phone_numbers = số điện thoại
word-physical_status = tình trạng
word-place_of_origin = quê quán
word-relations = người thân
word-religion = tôn giáo
word-residence_file_no = số hồ sơ cư trú
word-standing = tình trạng
word-temporary_residence = nơi tạm trú
word-temporary_residences = nơi tạm trú

## Values in a record

word-active = đang sử dụng
word-alive = còn sống
word-cancelled = đã hủy
word-child = con
word-current = hiện tại
word-deceased = đã chết
word-divorced_or_widowed = đã ly hôn hoặc góa vợ, chồng
word-father = cha
word-female = nữ
word-grandchild = cháu
word-grandparent = ông hoặc bà
word-head = chủ hộ
word-inactive = ngừng sử dụng
word-legal_representative = người đại diện hợp pháp
word-locked = đang bị khóa
word-male = nam
word-married = đang có vợ hoặc chồng
word-merged = đã hợp nhất
word-missing = mất tích
word-mother = mẹ
word-never_married = chưa kết hôn
word-other_relative = người thân khác
word-parent = cha hoặc mẹ
word-permanent = thường trú
word-represented = người được đại diện
word-sibling = anh, chị hoặc em
word-spouse = vợ hoặc chồng
word-superseded = đã được thay
word-temporary = tạm trú
word-unknown = không rõ
word-unlocked = đang hoạt động
word-unrelated = không có quan hệ

## Credentials

word-birth_certificate = giấy khai sinh
word-citizen_id_card = thẻ căn cước công dân
word-civil_servant = thẻ cán bộ, công chức, viên chức
word-cmnd12 = CMND 12 số
word-driving_licence = giấy phép lái xe
word-education = văn bằng, chứng chỉ
word-expired = đã hết hạn
word-health_certificate = giấy khám sức khỏe
word-health_insurance = thẻ bảo hiểm y tế
word-holder_deceased = chủ giấy tờ đã chết
word-identity_card = thẻ căn cước
word-identity_certificate = giấy chứng nhận căn cước
word-issue_date_required = cần ngày cấp
word-marriage_certificate = giấy chứng nhận kết hôn
word-medical_test = kết quả xét nghiệm
word-not_yet_valid = chưa có hiệu lực
word-passport = hộ chiếu
word-practising_certificate = chứng chỉ hành nghề
word-reissued = cấp lại
word-replaced = đã được thay thế
word-replaced_issued_on = thay cho bản cấp ngày
word-residence_card = thẻ cư trú của người nước ngoài
word-revoked = đã thu hồi
word-social_insurance = sổ bảo hiểm xã hội
word-suspended = tạm dừng hiệu lực
word-tax_code = mã số thuế
word-undetermined = không xác định được
word-vaccination = hồ sơ tiêm chủng
word-valid = còn hiệu lực
word-vehicle_registration = chứng nhận đăng ký xe
word-work_permit = giấy phép lao động

## Results of a verification

word-ambiguous = có nhiều người giống nhau
word-canonical = như nhau
word-exact = chính xác
word-folded = khi bỏ dấu
word-invalid_input = dữ liệu không hợp lệ
word-match = khớp
word-no_match = không khớp
word-not_available = chưa có dữ liệu
word-not_living = không còn sống, hồ sơ ngừng sử dụng hoặc số định danh đã hủy
word-not_permitted = không được phép
word-unsupported = không hỗ trợ
word-variant = biến thể

## Events, operations and legal bases

word-adoption = nuôi con nuôi
word-birth = sinh
word-consent = sự đồng ý
word-contract = hợp đồng
word-correction = cải chính
word-court = quyết định của Tòa án
word-create = thêm người
word-credential = giấy tờ
word-death = khai tử
word-disclose_accesses = cho công dân biết ai đã tra cứu
word-eid = tài khoản định danh điện tử
word-find = tìm người theo họ tên
word-grant_consent = ghi nhận sự đồng ý
word-history = xem lịch sử hồ sơ
word-law = theo luật
word-marriage = kết hôn
word-merge = hợp nhất hồ sơ
word-move = thay đổi nơi cư trú
word-patch = sửa từng thông tin
word-set_status = ngừng sử dụng hồ sơ
word-state_function = chức năng nhà nước
word-statistics = thống kê
word-token = mã thay thế
word-update = thay toàn bộ hồ sơ
word-verify_credential = kiểm tra giấy tờ
word-vital_interest = bảo vệ tính mạng, sức khỏe

## Plausibility warnings

word-adopter_age = tuổi khi nhận con nuôi
word-adopters_not_married = hai người nhận nuôi không phải vợ chồng
word-birth_interval = hai lần sinh quá gần nhau
word-dates_removed = xóa ngày của giấy tờ
word-earlier_marriage = hôn nhân trước có thể chưa chấm dứt
word-ended_marriage = hôn nhân có thể đã chấm dứt
word-event_date = ngày trước sự việc khác trong hồ sơ
word-father_replaced = thay người cha trong hồ sơ
word-former_unit = đơn vị hành chính không còn
word-head_leaves = chủ hộ chuyển đi hoặc chết
word-household_address = địa chỉ khác với hộ
word-later_changes = các thay đổi sau đó
word-later_death = khai tử hoặc mất tích sau khi hợp nhất
word-later_marriage = hôn nhân sau đó
word-leaves_household = ra khỏi hộ
word-marital_status_dropped = tình trạng hôn nhân không được chuyển sang
word-marriage_recorded = đã ghi việc kết hôn này
word-married_already = đang có vợ hoặc chồng
word-mother_replaced = thay người mẹ trong hồ sơ
word-name = họ và tên
word-nationality_dropped = quốc tịch không được chuyển sang
word-no_head = hộ chưa có chủ hộ
word-no_nationality = chưa có quốc tịch
word-no_residence = chưa có nơi thường trú
word-other_father = cha không phải là chồng của mẹ
word-parent_age = tuổi của cha mẹ
word-probable_duplicate = có thể trùng hồ sơ
word-recorded_already = có thể đã đăng ký
word-temporary_term = thời hạn tạm trú
word-values_dropped = thông tin không được chuyển sang

## Read consistency

word-as_of = của thời điểm đã nêu
word-at_least = từ phiên bản đã nêu
word-bounded_stale = có thể cũ hơn
word-linearizable = nhất quán

## Roles and states of nodes

word-candidate = đang ứng cử
word-central = trung ương
word-follower = nút theo
word-leader = nút chủ
word-learner = nút sao chép
word-out_of_service = ngừng phục vụ
word-provincial = cấp tỉnh
word-waiting = đang chờ
word-unreachable = không liên lạc được

## Other fields of requests and responses

word-address = địa chỉ
word-agencies = các cơ quan
word-agency = cơ quan
word-calls = số lượt
word-card_qr = nội dung mã QR trên thẻ
word-change = thay đổi
word-changed = đã sửa
word-code = mã
word-consents = các sự đồng ý
word-country = quốc gia
word-credential_class = hạng
word-date = ngày
word-detail = số nhà, đường, thôn
word-document = giấy tờ chứng minh
word-duplicate = hồ sơ trùng
word-edition = danh mục
word-error = lỗi
word-event = sự kiện
word-expires_on = ngày hết hạn
word-failed = lỗi
word-family = họ
word-feeds = nguồn cấp
word-fields = các mục thông tin
word-flag = có hoặc không
word-from_province = từ tỉnh, thành phố
word-given = tên
word-household = hộ
word-id = mã
word-issued_on = ngày cấp
word-issuing_authority = cơ quan cấp
word-issuing_place = nơi cấp
word-key = số đã nhập
word-kind = loại
word-legal_basis = căn cứ pháp lý
word-level = mức độ
word-lock_reason = lý do khóa
word-merged_into = hợp nhất vào
word-method = phương thức
word-middle = chữ đệm
word-month = tháng
word-movers = những người chuyển đến
word-new_personal_id = cấp số định danh
word-not_ready = chưa sẵn sàng
word-note = ghi chú
word-number = số
word-officer_id = cán bộ
word-on = ngày
word-one = người thứ nhất
word-other = người thứ hai
word-other_role = mối quan hệ của người kia với chủ hộ
word-papers = giấy tờ
word-people = số người
word-person = người này
word-person_status = trạng thái hồ sơ
word-person_uid = mã hồ sơ
word-place_code = nơi đăng ký khai sinh
word-procedure = thủ tục
word-provenance = nguồn thông tin
word-province = tỉnh, thành phố
word-provinces = địa bàn
word-purpose = mục đích
word-purposes = mục đích
word-read = xem
word-reason = lý do
word-record_revision = phiên bản hồ sơ
word-refused = bị từ chối
word-require_living = yêu cầu còn sống
word-result = kết quả
word-revision = phiên bản
word-role = mối quan hệ với chủ hộ
word-rows = số dòng
word-same_household = cùng hộ
word-since = từ ngày
word-source_revision = phiên bản ở hệ thống nguồn
word-source_system = hệ thống nguồn
word-state = trạng thái
word-status = tình trạng
word-status_since = tình trạng từ ngày
word-strength = mức khớp
word-survivor = hồ sơ được giữ
word-text = văn bản
word-to = địa chỉ mới
word-type = loại giấy tờ
word-uid = mã hồ sơ
word-unit = tên đơn vị
word-unit_code = mã đơn vị hành chính
word-unit_edition = danh mục đơn vị hành chính
word-unregistered = người chưa có hồ sơ
word-until = đến ngày
word-value = giá trị
word-verdict = kết quả
word-verify = xác minh
word-what = nội dung
word-withdrawn = đã rút
word-write = sửa
word-written = đã ghi

## Roles of callers

word-operator = người vận hành
word-operators = người vận hành
word-auditor = người kiểm tra
word-auditors = người kiểm tra

## Results of a list check

word-not_found = không tìm thấy
word-unknown_token = mã thay thế không có hiệu lực
word-other_person = số của người khác
word-dead_or_missing = đã chết hoặc mất tích
word-cancelled_number = số đã hủy
word-differs = khác sổ
word-unreadable = không đọc được
word-not_compared = chưa đối chiếu được
word-same = giống
word-different = khác
word-not_known = sổ chưa có
word-not_licensed = không được phép hỏi
word-spouse_until_death = vợ hoặc chồng đến khi một bên chết
word-parentage = quan hệ cha, mẹ, con
word-unended_marriage = hôn nhân chưa ghi chấm dứt
word-earlier_fact = sự kiện xảy ra trước
word-older_than_record = cũ hơn hồ sơ
word-annulled_before = đã bị hủy trước đây
word-corrected_before = đã được sửa trước đây
word-act_corrected = sửa sự kiện đã ghi
word-similar_act = có sự kiện tương tự
word-party_registered = người liên quan đã có hồ sơ
word-citizen_unregistered = công dân chưa có hồ sơ
word-former_address = địa chỉ cũ
word-former_extent = địa giới trước sáp nhập
word-ends_marriage = chấm dứt hôn nhân
word-number_used = không phải số tiếp theo
word-officer_issuer = nơi cán bộ đăng nhập
word-backdated_move = chuyển đến ghi lùi ngày
